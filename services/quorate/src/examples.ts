/** The examples at the end of each command's help, keyed by the command's full name. */
export const examples: Readonly<Record<string, readonly string[]>> = {
  quorate: [
    'quorate serve --dev',
    'quorate kv put app/size 10',
    'quorate lock run backup -- pg_dump -f /backup/db.sql',
    "quorate job add backup --cron '0 2 * * *' -- pg_dump -f /backup/db.sql",
  ],

  // Running and monitoring a node
  'quorate serve': ['quorate serve --dev', 'quorate serve --storage /var/lib/quorate --host 10.0.0.1'],
  'quorate status': ['quorate status', 'watch quorate status', 'quorate status --json | jq .problems'],
  'quorate effects': ['quorate effects', 'quorate effects jobs/ --json'],
  'quorate events': [
    'quorate events',
    'quorate events --follow',
    'quorate events ring round transfer --json',
  ],
  'quorate doctor': [
    'quorate doctor',
    'quorate doctor --storage /srv/quorate',
    'quorate doctor --json | jq .findings',
  ],

  // Setting up a cluster
  'quorate cluster': ['quorate cluster init', 'quorate cluster token create', 'quorate cluster remove b'],
  'quorate cluster attach': ['quorate cluster attach', 'quorate cluster attach --allow-root-access'],
  'quorate cluster init': [
    'quorate cluster init',
    'quorate cluster init --address 10.0.0.1 --address 10.0.1.1 --patient',
    'quorate cluster init --from-backup quorate.backup',
  ],
  'quorate cluster join': [
    'quorate cluster join 10.0.0.1 --token "$TOKEN"',
    'quorate cluster join 10.0.0.1 <token.txt',
  ],
  'quorate cluster token': ['quorate cluster token create', 'quorate cluster token ls'],
  'quorate cluster token create': [
    'quorate cluster token create',
    'quorate cluster token create --json | jq -r .token',
  ],
  'quorate cluster token ls': ['quorate cluster token ls'],
  'quorate cluster token revoke': ['quorate cluster token revoke 3f9a1c07be52'],
  'quorate cluster remove': ['quorate cluster remove b', 'quorate cluster remove 2 --kill-jobs'],
  'quorate cluster resume': ['quorate cluster resume'],

  // Voters and maintenance
  'quorate members': ['quorate members', 'quorate members add 4 5', 'quorate members replace 2 4'],
  'quorate members ls': ['quorate members', 'quorate members --json | jq -r ".nodes[].url"'],
  'quorate members add': ['quorate members add 4 5', 'quorate members add d --dry-run'],
  'quorate members remove': ['quorate members remove 3', 'quorate members remove 4 5 --json'],
  'quorate members replace': ['quorate members replace 2 4'],
  'quorate node': ['quorate node drain 2', 'quorate node resume 2'],
  'quorate node drain': ['quorate node drain', 'quorate node drain 2 --timeout 1h'],
  'quorate node resume': ['quorate node resume', 'quorate node resume 2'],

  // Settings
  'quorate config': ['quorate config ls', 'quorate config set store.bytesMax 2GiB'],
  'quorate config ls': ['quorate config ls locks.', 'quorate config ls --changed --json'],
  'quorate config get': ['quorate config get jobs.jobsMax', 'quorate config get jobs.jobsMax --json'],
  'quorate config set': ['quorate config set locks.ttlMsMax 10m', 'quorate config set jobs.tags.disk ssd'],
  'quorate config unset': ['quorate config unset locks.ttlMsMax'],

  // Access
  'quorate token': ['quorate token create shop --role client --keys shop/', 'quorate token ls'],
  'quorate token create': [
    'quorate token create shop --role client --keys shop/ --locks shop/ --jobs shop/ --expires 90d',
    'quorate token create monitor --role reader',
  ],
  'quorate token ls': ['quorate token ls', 'quorate token ls --json'],
  'quorate token revoke': ['quorate token revoke shop', 'quorate token revoke shop --id 5f2b9c01d7e4'],
  'quorate page': ['quorate page'],

  // Upgrades
  'quorate upgrade': ['quorate upgrade hold', 'quorate upgrade release'],
  'quorate upgrade hold': ['quorate upgrade hold'],
  'quorate upgrade release': ['quorate upgrade release'],

  // TLS
  'quorate tls': ['quorate tls enable', 'quorate tls ca >ca.pem'],
  'quorate tls enable': ['quorate tls enable'],
  'quorate tls ca': ['quorate tls ca >ca.pem'],
  'quorate tls client': [
    'quorate tls client shop --role client --keys shop/ --expires 90d',
    'quorate tls client shop --out /etc/shop/quorate',
  ],
  'quorate tls disable': ['quorate tls disable'],

  // Recovering from an outage
  'quorate recover': ['quorate recover', 'quorate recover --yes'],
  'quorate reset': ['quorate reset', 'quorate reset --yes'],
  'quorate fenced': ['quorate fenced 2'],

  // Locks and elections
  'quorate lock': ['quorate lock run backup -- pg_dump -f /backup/db.sql', 'quorate lock ls'],
  'quorate lock run': [
    'quorate lock run backup -- pg_dump -f /backup/db.sql',
    'quorate lock run downloads --permits 1 --of 4 --timeout 1m -- curl -O https://example.org/large',
  ],
  'quorate lock ls': ['quorate lock ls', 'quorate lock ls reports/ --json'],
  'quorate lock show': ['quorate lock show backup'],
  'quorate lock watch': ['quorate lock watch reports/'],
  'quorate lock release': ['quorate lock release backup --force --if-token 17'],
  'quorate lock elect': ['quorate lock elect primary 10.0.0.1', 'quorate lock elect primary'],

  // The key-value store
  'quorate kv': ['quorate kv put app/size 10', 'quorate kv get app/size', 'quorate kv ls app/'],
  'quorate kv get': ['quorate kv get app/size', 'quorate kv get app/size --json'],
  'quorate kv put': [
    'quorate kv put app/size 10',
    'quorate kv put app/config < config.json',
    'quorate kv put app/size 20 --if-revision 7',
    'quorate kv put hosts/a up --ttl 30s',
  ],
  'quorate kv delete': ['quorate kv delete app/size', 'quorate kv delete --prefix app/ --dry-run'],
  'quorate kv ls': ['quorate kv ls', 'quorate kv ls app/ --json'],
  'quorate kv watch': ['quorate kv watch app/'],
  'quorate kv history': ['quorate kv history app/size'],
  'quorate kv rollback': ['quorate kv rollback app/size', 'quorate kv rollback app/size --to 7'],
  'quorate kv compact': ['quorate kv compact'],
  'quorate kv export': ['(umask 077; quorate kv export app/ >app.jsonl)'],
  'quorate kv import': [
    'quorate kv import app.jsonl',
    'quorate kv import --from-etcd http://10.0.0.9:2379 --lease-owner patroni',
  ],
  'quorate kv follow': ["quorate kv follow nginx/ --to /etc/nginx/conf.d --exec 'nginx -s reload'"],

  // Jobs
  'quorate job': [
    "quorate job add backup --cron '0 2 * * *' -- pg_dump -f /backup/db.sql",
    'quorate job run backup --wait',
    'quorate job history backup',
  ],
  'quorate job add': [
    "quorate job add backup --cron '0 2 * * *' -- pg_dump -f /backup/db.sql",
    "quorate job add cleanup --every 10m --user www-data --tag web -- 'rm -rf /tmp/cache/*'",
    "quorate job add alert --after '*' --on broken -- 'echo $QUORATE_CAUSE_JOB | mail -s failure ops@example.org'",
  ],
  'quorate job ls': ['quorate job ls', 'quorate job ls reports/ --json'],
  'quorate job show': ['quorate job show backup'],
  'quorate job run': ['quorate job run backup', 'quorate job run backup --wait'],
  'quorate job pause': ['quorate job pause backup'],
  'quorate job resume': ['quorate job resume backup'],
  'quorate job logs': [
    'quorate job logs backup',
    'quorate job logs backup --follow',
    'quorate job logs backup 17',
  ],
  'quorate job history': ['quorate job history backup', "quorate job history --text 'No space left'"],
  'quorate job stop': ['quorate job stop backup'],
  'quorate job delete': ['quorate job delete backup'],
  'quorate job export': ['quorate job export > jobs.yaml'],
  'quorate job apply': ['quorate job apply jobs.yaml', 'quorate job apply jobs.yaml --prune --dry-run'],
  'quorate job import': [
    'quorate job import crontab /etc/crontab > cron.yaml',
    'crontab -l | quorate job import crontab - --user "$USER" > cron.yaml',
  ],

  // Data directories and backups
  'quorate inspect': ['quorate inspect /var/lib/quorate'],
  'quorate log': ['quorate log /var/lib/quorate --from 100'],
  'quorate replay': [
    'quorate replay /var/lib/quorate --to 100',
    'quorate replay /var/lib/stock --machine machine.ts',
  ],
  'quorate check': ['quorate check /var/backups/quorate.backup'],
  'quorate backup': [
    'quorate backup /var/backups/quorate.backup',
    'quorate backup /var/backups/quorate.backup --storage /var/lib/quorate --to 100',
  ],
  'quorate restore': ['quorate restore /var/backups/quorate.backup /var/lib/quorate --node 1'],

  // The CLI itself
  'quorate help': ['quorate help', 'quorate help kv put'],
  'quorate version': ['quorate version'],
  'quorate completion': ['source <(quorate completion bash)', 'quorate completion fish | source'],
}

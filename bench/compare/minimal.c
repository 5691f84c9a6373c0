// The cheapest possible safe commit on Corosync, as a baseline for Quorate. minimal.ts does the same on Node.js.
//
// One member, the driver, multicasts puts. Every member writes them to its log, calls fdatasync, and multicasts
// an ack with the number of puts that it has stored. A put is committed once two of the three members have
// acked it. There is no state machine, no recovery, and no handling of membership changes.
//
// Usage: minimal LOG_PATH [driver]
// The driver reads commands of the form `write CALLERS DURATION_MS` from stdin.

#include <corosync/cpg.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	group_size = 3,
	majority = 2,
	put_bytes = 100,
	log_bytes = 1 << 24,
	batch_bytes = 1 << 20,
	puts_max = 1 << 22,
	retry_us = 1000,
};

static cpg_handle_t cpg;
static int cpg_fd;
static size_t member_count;

static int log_fd;
static size_t log_offset;

// Puts that were delivered but are not yet stored.
static char batch[batch_bytes];
static size_t batch_length;

// Number of puts delivered to this member.
static uint32_t delivered;

// Number of puts that each member has acked, indexed by node id, which starts at 1.
static uint32_t acked[group_size + 1];

// For each put of a measurement: its send time while it is in flight, and its latency once it is committed.
static double latencies_us[puts_max];

static void check(const char *operation, int is_ok)
{
	if (is_ok) {
		return;
	}

	fprintf(stderr, "%s has failed\n", operation);
	exit(1);
}

static double now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void multicast(void *bytes, size_t length)
{
	struct iovec iovec = { bytes, length };
	cs_error_t status = cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &iovec, 1);

	while (status == CS_ERR_TRY_AGAIN) {
		usleep(retry_us);
		status = cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &iovec, 1);
	}
	check("cpg_mcast_joined", status == CS_OK);
}

static void on_deliver(cpg_handle_t handle, const struct cpg_name *group, uint32_t nodeid, uint32_t pid, void *bytes,
		       size_t length)
{
	(void)handle, (void)group, (void)pid;

	// Puts and acks are told apart by their length.
	if (length != put_bytes) {
		memcpy(&acked[nodeid], bytes, sizeof *acked);
		return;
	}

	check("the batch", batch_length + length <= batch_bytes);
	memcpy(batch + batch_length, bytes, length);
	batch_length += length;
	delivered++;
}

static void on_membership_change(cpg_handle_t handle, const struct cpg_name *group,
				 const struct cpg_address *list, size_t count,
				 const struct cpg_address *left, size_t left_count,
				 const struct cpg_address *joined, size_t joined_count)
{
	(void)handle, (void)group, (void)list, (void)left, (void)left_count, (void)joined, (void)joined_count;
	member_count = count;
}

// Waits for messages and handles them. All puts that arrive together share one sync and one ack.
static void process_messages(void)
{
	struct pollfd fd = { cpg_fd, POLLIN, 0 };

	check("poll", poll(&fd, 1, -1) > 0);
	check("cpg_dispatch", cpg_dispatch(cpg, CS_DISPATCH_ALL) == CS_OK);
	if (batch_length == 0) {
		return;
	}

	if (log_offset + batch_length > log_bytes) {
		log_offset = 0;
	}
	check("pwrite", pwrite(log_fd, batch, batch_length, (off_t)log_offset) == (ssize_t)batch_length);
	check("fdatasync", fdatasync(log_fd) == 0);
	log_offset += batch_length;
	batch_length = 0;

	multicast(&delivered, sizeof delivered);
}

// Puts are numbered from 1, across all measurements.
static int is_committed(uint32_t put_number)
{
	int acks = 0;

	for (int nodeid = 1; nodeid <= group_size; nodeid++) {
		if (acked[nodeid] >= put_number) {
			acks++;
		}
	}
	return acks >= majority;
}

static int compare_doubles(const void *a, const void *b)
{
	double left = *(const double *)a;
	double right = *(const double *)b;

	return (left > right) - (left < right);
}

static void print_stats(size_t count, double elapsed_us)
{
	double per_second = 1e6 * (double)count / elapsed_us;

	qsort(latencies_us, count, sizeof *latencies_us, compare_doubles);
	printf("{\"count\":%zu,\"perSecond\":%f,\"p50Us\":%f,\"p99Us\":%f}\n", count, per_second,
	       latencies_us[count / 2], latencies_us[count * 99 / 100]);
	fflush(stdout);
}

static char put[] = "RrndKwuojRMjOz/rdD7rJD/NUupiuBuCtQwnZG7Vdi/XXcTd2MDyAMsFAZ1ntZL2/IIcSUeatIZAKS6ss7fEvhQelmFvsTlXaSzH";

// Keeps one put per caller in flight for the given time, and prints the results as a line of JSON.
static void measure_puts(size_t callers, double duration_ms)
{
	static uint32_t earlier_puts;
	double start_us = now_us();
	double end_us = start_us + 1e3 * duration_ms;
	size_t sent = 0;
	size_t confirmed = 0;

	for (;;) {
		while (sent - confirmed < callers && sent < puts_max && now_us() < end_us) {
			latencies_us[sent] = now_us();
			multicast(put, put_bytes);
			sent++;
		}
		if (confirmed == sent) {
			break;
		}

		process_messages();
		while (confirmed < sent && is_committed(earlier_puts + (uint32_t)confirmed + 1)) {
			latencies_us[confirmed] = now_us() - latencies_us[confirmed];
			confirmed++;
		}
	}

	earlier_puts += (uint32_t)sent;
	print_stats(sent, now_us() - start_us);
}

// Writes the whole file in advance, so that later syncs have no metadata to update.
static void open_log(const char *path)
{
	log_fd = open(path, O_RDWR | O_CREAT, 0600);
	check("open", log_fd >= 0);

	for (size_t offset = 0; offset < log_bytes; offset += batch_bytes) {
		check("write", write(log_fd, batch, batch_bytes) == batch_bytes);
	}
	check("fsync", fsync(log_fd) == 0);
}

// Joins the group, and waits for the other members.
static void join_group(void)
{
	cpg_model_v1_data_t model = {
		.model = CPG_MODEL_V1,
		.cpg_deliver_fn = on_deliver,
		.cpg_confchg_fn = on_membership_change,
	};
	struct cpg_name name = { .length = sizeof "minimal" - 1, .value = "minimal" };

	check("cpg_model_initialize", cpg_model_initialize(&cpg, CPG_MODEL_V1, (cpg_model_data_t *)&model, NULL) == CS_OK);
	check("cpg_fd_get", cpg_fd_get(cpg, &cpg_fd) == CS_OK);

	while (cpg_join(cpg, &name) == CS_ERR_TRY_AGAIN) {
		usleep(retry_us);
	}
	while (member_count < group_size) {
		process_messages();
	}
}

int main(int argc, char **argv)
{
	int is_driver = argc > 2;
	size_t callers;
	double duration_ms;

	check("usage: minimal LOG [driver]", argc >= 2);
	open_log(argv[1]);
	join_group();

	// The other members store and ack puts until they are killed.
	if (!is_driver) {
		for (;;) {
			process_messages();
		}
	}

	puts("ready");
	fflush(stdout);
	while (scanf(" write %zu %lf", &callers, &duration_ms) == 2) {
		measure_puts(callers, duration_ms);
	}
	return 0;
}

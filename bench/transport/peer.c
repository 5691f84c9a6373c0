// A member of a CPG group in C, as the baseline for peer.ts, which has the same commands and messages. It is
// written to be fast: a single thread with poll, one dispatch for all waiting events, and no copies.
//
// It reads commands from stdin, and responds to each with one line:
//
//   throughput SIZE WINDOW MS   Sends for MS with at most WINDOW messages in flight. Prints COUNT NANOSECONDS.
//   roundtrip SIZE MS           Sends one message at a time for MS. Prints each round trip in nanoseconds.
//   received                    Prints the number of messages delivered so far.
//
// Only one member of a group may send. It numbers its messages from 0, so that every member can check that
// none is lost, duplicated or reordered.

#include <corosync/cpg.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	group_size = 3,
	message_bytes_max = 1 << 20,
	samples_max = 1 << 20,
	ns_per_ms = 1000000,
	retry_ms = 1,
	no_timeout = -1,
};

static cpg_handle_t cpg;
static int cpg_fd;
static uint32_t self_nodeid;
static uint32_t self_pid;
static size_t member_count;

static uint64_t sent;

// Number of our own messages that have been delivered back to us.
static uint64_t echoed;

// Number of messages delivered from any sender, which is also the next expected sequence number.
static uint64_t received;

static char message[message_bytes_max];
static uint64_t samples_ns[samples_max];

static void fail(const char *context, int status)
{
	fprintf(stderr, "%s: %d\n", context, status);
	exit(1);
}

static void check(const char *context, cs_error_t status)
{
	if (status != CS_OK) {
		fail(context, status);
	}
}

static uint64_t now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void on_deliver(cpg_handle_t handle, const struct cpg_name *group, uint32_t from_nodeid, uint32_t from_pid,
		       void *bytes, size_t length)
{
	uint32_t sequence;

	(void)handle, (void)group, (void)length;

	memcpy(&sequence, bytes, sizeof sequence);
	if (sequence != (uint32_t)received) {
		fail("message out of order", (int)sequence);
	}

	received++;
	if (from_nodeid == self_nodeid && from_pid == self_pid) {
		echoed++;
	}
}

static void on_membership_change(cpg_handle_t handle, const struct cpg_name *group,
				 const struct cpg_address *list, size_t count,
				 const struct cpg_address *left, size_t left_count,
				 const struct cpg_address *joined, size_t joined_count)
{
	(void)handle, (void)group, (void)list, (void)left, (void)left_count, (void)joined, (void)joined_count;
	member_count = count;
}

// Waits up to timeout_ms for events, and handles all that have arrived.
static void dispatch(int timeout_ms)
{
	struct pollfd fd = { cpg_fd, POLLIN, 0 };

	if (poll(&fd, 1, timeout_ms) > 0) {
		check("cpg_dispatch", cpg_dispatch(cpg, CS_DISPATCH_ALL));
	}
}

// Returns whether the daemon accepted the message.
static int try_send(size_t size)
{
	struct iovec iovec = { message, size };
	uint32_t sequence = (uint32_t)sent;
	cs_error_t status;

	memcpy(message, &sequence, sizeof sequence);
	status = cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &iovec, 1);
	if (status == CS_ERR_TRY_AGAIN) {
		return 0;
	}

	check("cpg_mcast_joined", status);
	sent++;
	return 1;
}

static void measure_throughput(size_t size, uint64_t window, uint64_t duration_ms)
{
	uint64_t start_ns = now_ns();
	uint64_t end_ns = start_ns + duration_ms * ns_per_ms;
	uint64_t sent_before = sent;

	while (now_ns() < end_ns) {
		int has_room = 1;

		while (has_room && sent - echoed < window) {
			has_room = try_send(size);
		}
		dispatch(has_room ? no_timeout : retry_ms);
	}

	while (echoed < sent) {
		dispatch(no_timeout);
	}
	printf("%" PRIu64 " %" PRIu64 "\n", sent - sent_before, now_ns() - start_ns);
}

static void measure_round_trips(size_t size, uint64_t duration_ms)
{
	uint64_t end_ns = now_ns() + duration_ms * ns_per_ms;
	size_t count = 0;

	for (uint64_t start_ns = now_ns(); start_ns < end_ns && count < samples_max; start_ns = now_ns()) {
		while (!try_send(size)) {
			dispatch(retry_ms);
		}
		while (echoed < sent) {
			dispatch(no_timeout);
		}
		samples_ns[count++] = now_ns() - start_ns;
	}

	for (size_t i = 0; i < count; i++) {
		printf("%" PRIu64 "%c", samples_ns[i], i + 1 < count ? ' ' : '\n');
	}
}

static void execute(const char *line)
{
	size_t size;
	uint64_t window, duration_ms;

	if (sscanf(line, "throughput %zu %" SCNu64 " %" SCNu64, &size, &window, &duration_ms) == 3) {
		measure_throughput(size, window, duration_ms);
	} else if (sscanf(line, "roundtrip %zu %" SCNu64, &size, &duration_ms) == 2) {
		measure_round_trips(size, duration_ms);
	} else if (strncmp(line, "received", 8) == 0) {
		printf("%" PRIu64 "\n", received);
	} else {
		fail(line, 0);
	}

	fflush(stdout);
}

// Joins the group, and waits for the other members.
static void join_group(const char *group)
{
	cpg_model_v1_data_t model = {
		.model = CPG_MODEL_V1,
		.cpg_deliver_fn = on_deliver,
		.cpg_confchg_fn = on_membership_change,
	};
	struct cpg_name name = { .length = (uint32_t)strlen(group) };

	memcpy(name.value, group, name.length);
	check("cpg_model_initialize", cpg_model_initialize(&cpg, CPG_MODEL_V1, (cpg_model_data_t *)&model, NULL));
	check("cpg_local_get", cpg_local_get(cpg, &self_nodeid));
	check("cpg_fd_get", cpg_fd_get(cpg, &cpg_fd));
	self_pid = (uint32_t)getpid();

	check("cpg_join", cpg_join(cpg, &name));
	while (member_count < group_size) {
		dispatch(no_timeout);
	}
}

// Executes commands until stdin is closed, and keeps receiving messages in between.
static void serve_commands(void)
{
	struct pollfd fds[2] = { { STDIN_FILENO, POLLIN, 0 }, { cpg_fd, POLLIN, 0 } };
	char line[128];

	while (poll(fds, 2, no_timeout) > 0) {
		int has_input = fds[0].revents != 0;
		int has_events = fds[1].revents != 0;

		if (has_events) {
			check("cpg_dispatch", cpg_dispatch(cpg, CS_DISPATCH_ALL));
		}
		if (!has_input) {
			continue;
		}

		if (fgets(line, sizeof line, stdin) == NULL) {
			return;
		}
		execute(line);
	}
	fail("poll", 0);
}

int main(int argc, char **argv)
{
	if (argc != 2 || strlen(argv[1]) >= CPG_MAX_NAME_LENGTH) {
		fail("usage: peer GROUP", argc);
	}

	// poll would not see a command that is waiting in stdio's buffer.
	setvbuf(stdin, NULL, _IONBF, 0);

	for (size_t index = 0; index < sizeof message; index++) {
		message[index] = (char)rand();
	}

	join_group(argv[1]);
	puts("ready");
	fflush(stdout);

	serve_commands();
	return 0;
}

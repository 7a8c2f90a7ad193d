// Serves one file, "disk", whose reads and writes are as slow as those of a modest disk.
// usage: device MOUNTPOINT BACKING_FILE LATENCY_US FLUSH_US IOPS MB_PER_S
// Each request waits for its turn under the IOPS and throughput limits, and then for the latency.
// As at the cloud providers, a request counts as one operation for each 256 KiB.
// The limits apply after SIGUSR1, so that a benchmark can first write its data at full speed.
#define FUSE_USE_VERSION 312
#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static int backing;
static volatile sig_atomic_t is_limited;
static double latency, flush, iops, throughput, next_turn;
static pthread_mutex_t turns = PTHREAD_MUTEX_INITIALIZER;
// Unused capacity is kept for this many seconds, so that short bursts are not throttled.
static const double BURST = 0.1;

static void on_signal(int number) { is_limited = 1; }

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec / 1e9;
}

static void sleep_until(double time) {
  struct timespec t = {(time_t)time, (long)((time - (time_t)time) * 1e9)};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, NULL) == EINTR) {}
}

static void wait_for_turn(size_t bytes) {
  if (!is_limited) return;
  double by_count = ((bytes + 262143) / 262144) / iops, by_size = bytes / throughput, start = now();
  pthread_mutex_lock(&turns);
  if (next_turn < start - BURST) next_turn = start - BURST;
  next_turn += by_count > by_size ? by_count : by_size;
  if (next_turn > start) start = next_turn;
  pthread_mutex_unlock(&turns);
  sleep_until(start + latency);
}

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config) {
  connection->max_background = connection->congestion_threshold = 64;
  config->attr_timeout = 1e6;
  return NULL;
}

static int on_getattr(const char *path, struct stat *stat, struct fuse_file_info *file) {
  if (strcmp(path, "/disk") == 0) return fstat(backing, stat) ? -errno : 0;
  if (strcmp(path, "/") != 0) return -ENOENT;
  *stat = (struct stat){.st_mode = S_IFDIR | 0700, .st_nlink = 2};
  return 0;
}

static int on_read(const char *path, char *buffer, size_t size, off_t offset, struct fuse_file_info *file) {
  wait_for_turn(size);
  ssize_t done = pread(backing, buffer, size, offset);
  return done < 0 ? -errno : done;
}

static int on_write(const char *path, const char *buffer, size_t size, off_t offset, struct fuse_file_info *file) {
  wait_for_turn(size);
  ssize_t done = pwrite(backing, buffer, size, offset);
  return done < 0 ? -errno : done;
}

static int on_fsync(const char *path, int data_only, struct fuse_file_info *file) {
  if (is_limited && flush > 0) sleep_until(now() + flush);
  return 0;
}

int main(int argc, char **argv) {
  if (argc != 7 || (backing = open(argv[2], O_RDWR)) < 0) return 2;
  latency = atof(argv[3]) / 1e6, flush = atof(argv[4]) / 1e6, iops = atof(argv[5]), throughput = atof(argv[6]) * 1e6;
  sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, NULL);
  struct fuse_operations operations = {.init = on_init, .getattr = on_getattr, .read = on_read, .write = on_write, .fsync = on_fsync};
  char *options[] = {argv[0], "-f", "-o", "max_threads=64", argv[1]};
  return fuse_main(5, options, &operations, NULL);
}

/*
 * An LD_PRELOAD library for glibc that logs the calls that open or change files, and fails one of them.
 *
 *   FAULT_ROOT  only paths that start with it are logged, as "call rest-of-path"
 *   FAULT_LOG   the log file. The line of the failed call starts with "!"
 *   FAULT_CALL  a glob pattern for such lines
 *   FAULT_NTH   the matching call that fails with EIO, counted from 1 across all threads
 */

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static const char *root, *pattern;
static int log_fd;
static _Atomic int remaining;

__attribute__((constructor)) static void configure(void) {
  log_fd = syscall(SYS_openat, AT_FDCWD, getenv("FAULT_LOG"), O_WRONLY | O_APPEND | O_CLOEXEC);
  remaining = atoi(getenv("FAULT_NTH"));
  pattern = strdup(getenv("FAULT_CALL"));
  root = strdup(getenv("FAULT_ROOT"));
}

/* The file is `name` relative to `fd`, or `fd` itself if `name` is empty. */
static int fails(const char *call, int fd, const char *name) {
  char link[32], base[PATH_MAX] = "", path[2 * PATH_MAX], line[3 * PATH_MAX];
  sprintf(link, "/proc/self/fd/%d", fd);
  if (root == NULL || (*name != '/' && readlink(link, base, sizeof base - 1) < 0)) return 0;
  snprintf(path, sizeof path, "%s%s%s", base, *base && *name ? "/" : "", name);
  if (strncmp(path, root, strlen(root)) != 0) return 0;
  int length = sprintf(line, " %s %s", call, path + strlen(root));
  int is_hit = fnmatch(pattern, line + 1, 0) == 0 && --remaining == 0;
  if (is_hit) line[0] = '!';
  line[length] = '\n';
  syscall(SYS_write, log_fd, line, length + 1);
  if (is_hit) errno = EIO;
  return is_hit;
}

#define FORWARD(function, fd, name, ...)            \
  static typeof(function) *_Atomic next;            \
  if (next == NULL) next = dlsym(RTLD_NEXT, #function); \
  return fails(#function, fd, name) ? -1 : next(__VA_ARGS__)

#define FORWARD_OPEN(function, fd, ...)               \
  va_list rest;                                       \
  va_start(rest, flags);                              \
  int mode = flags & O_CREAT ? va_arg(rest, int) : 0; \
  va_end(rest);                                       \
  FORWARD(function, fd, path, __VA_ARGS__, flags, mode)

int open(const char *path, int flags, ...) { FORWARD_OPEN(open, -1, path); }
int open64(const char *path, int flags, ...) { FORWARD_OPEN(open64, -1, path); }
int openat(int fd, const char *path, int flags, ...) { FORWARD_OPEN(openat, fd, fd, path); }
int mkdir(const char *path, mode_t mode) { FORWARD(mkdir, -1, path, path, mode); }
int chmod(const char *path, mode_t mode) { FORWARD(chmod, -1, path, path, mode); }
int link(const char *from, const char *to) { FORWARD(link, -1, from, from, to); }
int rename(const char *from, const char *to) { FORWARD(rename, -1, from, from, to); }
int remove(const char *path) { FORWARD(remove, -1, path, path); }
int rmdir(const char *path) { FORWARD(rmdir, -1, path, path); }
int unlink(const char *path) { FORWARD(unlink, -1, path, path); }
int unlinkat(int fd, const char *path, int flags) { FORWARD(unlinkat, fd, path, fd, path, flags); }
int fsync(int fd) { FORWARD(fsync, fd, "", fd); }
int fdatasync(int fd) { FORWARD(fdatasync, fd, "", fd); }
int ftruncate(int fd, off_t size) { FORWARD(ftruncate, fd, "", fd, size); }
int ftruncate64(int fd, off64_t size) { FORWARD(ftruncate64, fd, "", fd, size); }
ssize_t write(int fd, const void *data, size_t n) { FORWARD(write, fd, "", fd, data, n); }
ssize_t writev(int fd, const struct iovec *data, int n) { FORWARD(writev, fd, "", fd, data, n); }
ssize_t pwrite(int fd, const void *data, size_t n, off_t at) {
  FORWARD(pwrite, fd, "", fd, data, n, at);
}
ssize_t pwrite64(int fd, const void *data, size_t n, off64_t at) {
  FORWARD(pwrite64, fd, "", fd, data, n, at);
}
ssize_t pwritev(int fd, const struct iovec *data, int n, off_t at) {
  FORWARD(pwritev, fd, "", fd, data, n, at);
}

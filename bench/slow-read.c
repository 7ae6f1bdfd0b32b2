// Delays each pread of a program by 1 ms, while the file SLOW_READ_FLAG exists: SLOW_READ_FLAG=PATH LD_PRELOAD=slow-read.so PROGRAM.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const char *flag;

__attribute__((constructor)) static void read_flag(void) { flag = getenv("SLOW_READ_FLAG"); }

static ssize_t slow_pread(int file, void *into, size_t count, off_t offset) {
    if (flag && access(flag, F_OK) == 0) syscall(SYS_nanosleep, &(struct timespec){0, 1000000}, NULL);
    return syscall(SYS_pread64, file, into, count, offset);
}

ssize_t pread(int file, void *into, size_t count, off_t offset) __attribute__((alias("slow_pread")));
ssize_t pread64(int file, void *into, size_t count, off64_t offset) __attribute__((alias("slow_pread")));

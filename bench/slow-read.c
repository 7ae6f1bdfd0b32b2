// Delays each read of a program by 1 ms, while a file exists: SLOW_READ_FLAG=PATH LD_PRELOAD=slow-read.so LD_AUDIT=slow-read.so PROGRAM.
// LD_PRELOAD reaches pread. But a node first asks the system's cache, through a function that it finds with dlsym.
// LD_AUDIT reaches that call. It finds nothing meanwhile, as on a machine without spare memory.
#define _GNU_SOURCE
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const char *flag;
static long (*real_syscall)(long, ...);

__attribute__((constructor)) static void read_flag(void) { flag = getenv("SLOW_READ_FLAG"); }

static int is_slow(void) { return flag && access(flag, F_OK) == 0; }

static ssize_t slow_pread(int file, void *into, size_t count, off_t offset) {
    if (is_slow()) syscall(SYS_nanosleep, &(struct timespec){0, 1000000}, NULL);
    return syscall(SYS_pread64, file, into, count, offset);
}

static long uncached_syscall(long number, long a, long b, long c, long d, long e, long f) {
    return number == SYS_preadv2 && is_slow() ? -1 : real_syscall(number, a, b, c, d, e, f);
}

ssize_t pread(int file, void *into, size_t count, off_t offset) __attribute__((alias("slow_pread")));
ssize_t pread64(int file, void *into, size_t count, off64_t offset) __attribute__((alias("slow_pread")));

unsigned la_version(unsigned version) { return version; }

unsigned la_objopen(struct link_map *map, Lmid_t space, uintptr_t *cookie) { return LA_FLG_BINDTO | LA_FLG_BINDFROM; }

uintptr_t la_symbind64(Elf64_Sym *symbol, unsigned index, uintptr_t *from, uintptr_t *to, unsigned *flags, const char *name) {
    if (strcmp(name, "syscall") != 0) return symbol->st_value;
    real_syscall = (void *)symbol->st_value;
    return (uintptr_t)uncached_syscall;
}

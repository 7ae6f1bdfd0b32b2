// Delays each sync of a program: SLOW_SYNC_MS=2 LD_PRELOAD=slow-sync.so LD_AUDIT=slow-sync.so PROGRAM.
// LD_PRELOAD reaches Valkey. LD_AUDIT reaches gache, which finds its functions with dlsym.
#define _GNU_SOURCE
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long milliseconds = 2;

__attribute__((constructor)) static void read_delay(void) {
    const char *text = getenv("SLOW_SYNC_MS");
    if (text) milliseconds = atol(text);
}

static int sync_late(long call, int file) {
    syscall(SYS_nanosleep, &(struct timespec){milliseconds / 1000, milliseconds % 1000 * 1000000}, NULL);
    return syscall(call, file);
}

static int slow_fsync(int file) { return sync_late(SYS_fsync, file); }

static int slow_fdatasync(int file) { return sync_late(SYS_fdatasync, file); }

int fsync(int file) __attribute__((alias("slow_fsync")));
int fdatasync(int file) __attribute__((alias("slow_fdatasync")));

unsigned la_version(unsigned version) { return version; }

unsigned la_objopen(struct link_map *map, Lmid_t space, uintptr_t *cookie) { return LA_FLG_BINDTO | LA_FLG_BINDFROM; }

uintptr_t la_symbind64(Elf64_Sym *symbol, unsigned index, uintptr_t *from, uintptr_t *to, unsigned *flags, const char *name) {
    if (strcmp(name, "fsync") == 0) return (uintptr_t)slow_fsync;
    if (strcmp(name, "fdatasync") == 0) return (uintptr_t)slow_fdatasync;
    return symbol->st_value;
}

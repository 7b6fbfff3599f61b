// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "CWatchdog.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// Far more than the commands that pingctl runs at once.
#define GROUPS 256
// Descriptors that are closed one by one on kernels without close_range(2).
#define DESCRIPTORS 1024

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pid_t watchdog;
// Each message is the number of a group to add, or its negative to remove it.
static int channel = -1;

// Runs in the watchdog until the channel ends, and uses only what signal-safety(7) allows.
static _Noreturn void watch(int input) {
    // Signals for pingctl's group or name must not end the watchdog too.
    setsid();
    prctl(PR_SET_NAME, "command-watch");
    // Otherwise pingctl's locks and the pipes of its output would stay open.
    dup2(input, 0);
    if (syscall(SYS_close_range, 1, ~0U, 0) != 0) {
        for (int number = 1; number < DESCRIPTORS; number++) close(number);
    }
    pid_t groups[GROUPS] = {0};
    pid_t message;
    for (;;) {
        ssize_t count = read(0, &message, sizeof message);
        if (count < 0 && errno == EINTR) continue;
        if (count != sizeof message) break;
        pid_t before = message > 0 ? 0 : -message;
        for (int index = 0; index < GROUPS; index++) {
            if (groups[index] != before) continue;
            groups[index] = message > 0 ? message : 0;
            break;
        }
    }
    for (int index = 0; index < GROUPS; index++) {
        if (groups[index] > 1) kill(-groups[index], SIGKILL);
    }
    _exit(0);
}

// Waits for the watchdog, which would stay a zombie in a container whose process 1 reaps none.
static void finish(void) {
    shutdown(channel, SHUT_WR);
    while (waitpid(watchdog, NULL, 0) < 0 && errno == EINTR) {}
}

static int start(void) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return errno;
    // The watchdog keeps all signals blocked, so that no handler of pingctl runs in it.
    sigset_t all, former;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &former);
    watchdog = fork();
    if (watchdog == 0) {
        close(ends[0]);
        watch(ends[1]);
    }
    int error = watchdog < 0 ? errno : 0;
    pthread_sigmask(SIG_SETMASK, &former, NULL);
    close(ends[1]);
    if (error != 0) {
        close(ends[0]);
        return error;
    }
    channel = ends[0];
    atexit(finish);
    return 0;
}

int cwatchdog_start(void) {
    pthread_mutex_lock(&lock);
    int error = channel < 0 ? start() : 0;
    pthread_mutex_unlock(&lock);
    return error;
}

static void tell(pid_t message) {
    while (send(channel, &message, sizeof message, MSG_NOSIGNAL) < 0 && errno == EINTR) {}
}

// Runs between vfork(2) and the command, with all signals blocked. Returns an error number.
static int execute(char *const arguments[], char *const environment[], const int files[3]) {
    if (setpgid(0, 0) != 0) return errno;
    // If pingctl told the watchdog, it could be killed after the command's start and before that.
    tell(getpid());
    for (int number = 0; number < 3; number++) {
        if (dup2(files[number], number) < 0) return errno;
    }
    // libcurl may have opened descriptors without close-on-exec.
    closefrom(3);
    // The command must not inherit how pingctl treats signals, except for SIGHUP under nohup(1).
    const int caught[] = {SIGPIPE, SIGINT, SIGTERM, SIGCHLD};
    for (size_t index = 0; index < sizeof caught / sizeof *caught; index++) {
        signal(caught[index], SIG_DFL);
    }
    if (signal(SIGHUP, SIG_DFL) == SIG_IGN) signal(SIGHUP, SIG_IGN);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execvpe(arguments[0], arguments, environment);
    return errno;
}

pid_t cwatchdog_spawn(char *const arguments[], char *const environment[], const int files[3]) {
    sigset_t all, former;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &former);
    // The child shares this memory until it has become the command.
    volatile int error = 0;
    pid_t child = vfork();
    if (child == 0) {
        error = execute(arguments, environment, files);
        _exit(127);
    }
    if (child < 0) error = errno;
    // Where vfork(2) is a fork, as under ThreadSanitizer, the child may not have made its group.
    if (child > 0) setpgid(child, child);
    if (child > 0 && error != 0) {
        tell(-child);
        waitpid(child, NULL, 0);
    }
    pthread_sigmask(SIG_SETMASK, &former, NULL);
    return error != 0 ? -error : child;
}

void cwatchdog_remove(pid_t group) { tell(-group); }

void cwatchdog_adopt_orphans(void) { prctl(PR_SET_CHILD_SUBREAPER, 1); }

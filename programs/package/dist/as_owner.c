// as-owner PATH COMMAND...: switches from root to the owner of PATH, drops all privileges, and runs the command.
// compose/Dockerfile implements the same command with setpriv, whose version in BusyBox cannot change the user.
#include <err.h>
#include <grp.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(int count, char** words) {
    if (count < 3) errx(2, "usage: as-owner PATH COMMAND...");
    struct stat path;
    if (stat(words[1], &path) != 0) err(1, "%s", words[1]);

    for (unsigned long capability = 0; prctl(PR_CAPBSET_READ, capability) >= 0; ++capability) {
        if (prctl(PR_CAPBSET_DROP, capability) != 0) err(1, "cannot drop capability %lu", capability);
    }
    if (setgroups(0, NULL) != 0 || setgid(path.st_gid) != 0 || setuid(path.st_uid) != 0) {
        err(1, "cannot become the owner of %s", words[1]);
    }
    // The owner may be root, who still has capabilities now.
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    if (syscall(SYS_capset, &header, none) != 0) err(1, "cannot drop capabilities");

    execvp(words[2], words + 2);
    err(127, "%s", words[2]);
}

// Part of the static programs only. To look up a name, glibc would load the modules that /etc/nsswitch.conf lists. Those
// were built for the glibc of the machine, not for ours. So we use only what is built in: the files in /etc, and DNS.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_lookups(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("services", "files");
}

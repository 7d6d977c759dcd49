// Linked only into the static programs. For name lookups, glibc would load the modules listed in /etc/nsswitch.conf,
// which were built for the host's glibc rather than ours. Use only the built-in sources: the files in /etc, and DNS.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_lookups(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("initgroups", "files");
    __nss_configure_lookup("services", "files");
}

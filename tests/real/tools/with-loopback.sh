#!/bin/sh
# Brings up the loopback interface, which is down in a new network namespace, and then runs a command.
#
# usage: with-loopback.sh COMMAND [ARGUMENT...]
set -eu

# Minimal images have neither `ip` nor `ifconfig`. 0x8914 is SIOCSIFFLAGS, and 0x49 is UP, LOOPBACK and RUNNING.
bring_up() {
    ip link set lo up ||
        ifconfig lo up ||
        perl -MSocket -e '$up = pack("a16sx14", "lo", 0x49); socket(S, PF_INET, SOCK_DGRAM, 0) && ioctl(S, 0x8914, $up) or exit 1' ||
        python3 -c 'import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH14x", b"lo", 0x49))'
}

bring_up 2>/dev/null
exec "$@"

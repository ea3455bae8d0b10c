#!/bin/sh
# This is prepended to each script of the deb and the rpm. In $1 dpkg passes an action, and rpm the
# number of versions that will be installed afterwards.
set -e

systemd_runs() { [ -d /run/systemd/system ]; }

# A unit in /etc overrides that of the package. If it runs another binary, the service is not ours.
own_unit=/etc/systemd/system/galgo.service
installed_by_hand() { [ -f $own_unit ] && ! grep -q '^ExecStart=/usr/bin/galgo ' $own_unit; }


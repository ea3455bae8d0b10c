case "$1" in remove | 0) ;; *) exit 0 ;; esac
if installed_by_hand; then exit 0; fi

if systemd_runs; then systemctl stop galgo.service || true; fi
if command -v systemctl >/dev/null; then systemctl --no-reload disable galgo.service || true; fi

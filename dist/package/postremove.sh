case "$1" in remove | 0) ;; *) exit 0 ;; esac

if systemd_runs; then systemctl daemon-reload || true; fi
echo "galgo: the data in /var/lib/galgo, the configuration in /etc/galgo and the user galgo are kept"

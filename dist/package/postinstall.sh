case "$1" in abort-*) exit 0 ;; esac

getent group galgo >/dev/null || groupadd --system galgo
getent passwd galgo >/dev/null ||
  useradd --system --gid galgo --home-dir /var/lib/galgo --no-create-home --shell /usr/sbin/nologin galgo

# The package does not own these files, so an upgrade does not prompt for them and a purge keeps them.
# The data directory cannot be opened without the cluster name and the keys in them.
missing() { [ ! -e "$1" ] && [ ! -L "$1" ]; }
if missing /var/lib/galgo; then install -d -m 0700 -o galgo -g galgo /var/lib/galgo; fi
if missing /etc/galgo/galgo.toml; then install -D -m 0644 /usr/share/galgo/galgo.toml /etc/galgo/galgo.toml; fi
if missing /etc/galgo/secrets; then install -m 0600 /usr/share/galgo/secrets /etc/galgo/secrets; fi

if systemd_runs; then systemctl daemon-reload || true; fi

# The service is not started, because the first start creates the root user, and sets the cluster name for good.
# It is not restarted, because the nodes of a cluster must restart one at a time.
if installed_by_hand; then
  echo "galgo: $own_unit stays in use, and does not run this package's /usr/bin/galgo."
  echo "To switch, remove it and /usr/local/bin/galgo, then: systemctl reenable galgo && systemctl restart galgo"
elif systemd_runs && systemctl --quiet is-active galgo.service; then
  echo "galgo: the server runs the previous version until: systemctl restart galgo"
else
  echo "galgo: review /etc/galgo/galgo.toml and /etc/galgo/secrets, then: systemctl enable --now galgo"
fi

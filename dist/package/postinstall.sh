case "$1" in abort-*) exit 0 ;; esac

getent group galgo >/dev/null || groupadd --system galgo
getent passwd galgo >/dev/null ||
  useradd --system --gid galgo --home-dir /var/lib/galgo --no-create-home --shell /usr/sbin/nologin galgo

# The package does not own these, so no upgrade asks about them and no purge removes them.
# Data cannot be opened without their cluster name and their keys.
missing() { [ ! -e "$1" ] && [ ! -L "$1" ]; }
if missing /var/lib/galgo; then install -d -m 0700 -o galgo -g galgo /var/lib/galgo; fi
if missing /etc/galgo/galgo.toml; then install -D -m 0644 /usr/share/galgo/galgo.toml /etc/galgo/galgo.toml; fi
if missing /etc/galgo/secrets; then install -m 0600 /usr/share/galgo/secrets /etc/galgo/secrets; fi

if systemd_runs; then systemctl daemon-reload || true; fi

# Nothing is started: the first start fixes the root user and the cluster name. Nothing is
# restarted: the nodes of a cluster must take turns.
if installed_by_hand; then
  echo "galgo: $own_unit stays in use, and does not run this package's /usr/bin/galgo."
  echo "To switch, remove it and /usr/local/bin/galgo, then: systemctl reenable galgo && systemctl restart galgo"
elif systemd_runs && systemctl --quiet is-active galgo.service; then
  echo "galgo: the server runs the previous version until: systemctl restart galgo"
else
  echo "galgo: review /etc/galgo/galgo.toml and /etc/galgo/secrets, then: systemctl enable --now galgo"
fi

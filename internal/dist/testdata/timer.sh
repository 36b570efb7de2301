# Continues after the section of docs/service.md on the timer. The test has replaced curl with a message in the journal.
# shellcheck shell=bash
pushed() { journalctl --sync && journalctl --no-pager -o cat -t pushed | grep -c job/backup; }
systemctl is-active klogfs-backup@nightly.timer
systemctl stop klogfs-backup@nightly.timer # so that the time of day doesn't matter
systemctl start klogfs-backup@nightly
grep -qa first /var/lib/klogfs-mirror/nightly/orders-0/*.log
await logged job/backup -t pushed
before=$(pushed)

# Nothing is pushed if the check or the mirror fails.
for setting in MAX_AGE=1ms 'OPTIONS=--topic nosuch'; do
	echo "$setting" >> /etc/klogfs/mirror-nightly.conf
	refused 1 'Job for klogfs-backup@nightly.service failed' systemctl start klogfs-backup@nightly
	sed -i '$d' /etc/klogfs/mirror-nightly.conf
	systemctl reset-failed
done
[ "$(pushed)" = "$before" ]
systemctl start klogfs-backup@nightly.timer

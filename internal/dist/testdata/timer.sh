# Continues after the section of docs/service.md on the timer. The test has replaced curl with a message in the journal.
# shellcheck shell=bash
pushed() { journalctl --sync && journalctl --no-pager -o cat -t pushed | grep -c job/backup; }
systemctl is-active klogfs-backup@timed.timer
systemctl stop klogfs-backup@timed.timer # so that the time of day doesn't matter
systemctl start klogfs-backup@timed
grep -qa first /var/lib/klogfs-mirror/timed/orders-0/*.log
await logged job/backup -t pushed
before=$(pushed)

# Nothing is pushed if the check or the mirror fails.
for setting in MAX_AGE=1ms 'OPTIONS=--topic nosuch'; do
	echo "$setting" >> /etc/klogfs/mirror-timed.conf
	refused 1 'Job for klogfs-backup@timed.service failed' systemctl start klogfs-backup@timed
	sed -i '$d' /etc/klogfs/mirror-timed.conf
	systemctl reset-failed
done
[ "$(pushed)" = "$before" ]
systemctl start klogfs-backup@timed.timer

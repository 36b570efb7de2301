# Continues after the section of docs/service.md on fstab.
mount -a # skips what is mounted
[ "$(grep -c ' /mnt/events ' /proc/self/mounts)" = 1 ]
mkdir /mnt/events/topics/t
[ -e /mnt/events/t-2 ]
await logged 'topic created' -t klogfs
refused 1 "can't be changed" mount -o remount,ro /mnt/events
(cd /mnt/events && refused 32 'files in it are open' umount --no-canonicalize /mnt/events)

# The store can be mounted again as soon as umount has returned, also with much to write.
for i in 1 2 3; do
	seq 1000000 > /mnt/events/t-0/write
	umount /mnt/events
	mount /mnt/events 2>&1 | diff /dev/null -
done

# systemd waits until the store is closed.
seq 1000000 > /mnt/events/t-0/write
await systemctl is-active mnt-events.mount
systemctl stop mnt-events.mount
[ -e /srv/events/.kafka_cleanshutdown ]
systemctl start mnt-events.mount
has /mnt/events/t-0/values 1000000

# A bind mount keeps the store open, and klogfs umount doesn't wait for that.
mkdir /mnt/bound
mount --bind /mnt/events /mnt/bound
timeout 50 klogfs umount /mnt/events
has /mnt/bound/t-0/values 1000000
klogfs umount /mnt/bound
[ -e /srv/events/.kafka_cleanshutdown ]

# Warnings have their priority in the journal. umount removes a dead mount.
mount -v /mnt/events 2>&1 | grep 'mounted on /mnt/events'
echo x > /mnt/events/t-1/write
kill -9 $(pid /mnt/events)
umount /mnt/events
gone /mnt/events
echo torn >> /srv/events/t-1/00000000000000000000.log
mount /mnt/events
await logged 'cut off' -t klogfs -p warning
[ -z "$(logged 'topic created' -t klogfs -p warning)" ]
umount /mnt/events

# A daemon logs to syslog by default, and says nothing about that.
klogfs mount --daemon /srv/events /mnt/events 2>&1 | sed '/^klogfs: mounted on/d' | diff /dev/null -
mkdir /mnt/events/topics/by-daemon
await logged 'topic created.*by-daemon' -t klogfs
klogfs umount /mnt/events

refused 1 'bogus: unknown mount option' mount -o bogus /mnt/events
refused 32 'does not exist' mount -o create -t fuse.klogfs /missing/store /mnt/bound

# A user can mount what fstab allows.
install -d -o app /srv/app /mnt/app
echo '/srv/app /mnt/app fuse.klogfs user,noauto,create,log.cleanup.policy="compact,delete" 0 0' >> /etc/fstab
su app -c 'set -e; mount /mnt/app; mkdir /mnt/app/topics/t; grep compact,delete /mnt/app/topics/t/status.json; umount /mnt/app'
gone /mnt/app
[ -e /srv/app/.kafka_cleanshutdown ]

mkdir /mnt/some
echo '/srv/app /mnt/some fuse.klogfs noauto,topic=a*,topic="b,c",exclude=*-cards 0 0' >> /etc/fstab
mount /mnt/some
mkdir /mnt/some/topics/{a1,c}
refused 1 'not permitted' mkdir /mnt/some/topics/a-cards
[ "$(echo /mnt/some/topics/*)" = '/mnt/some/topics/a1 /mnt/some/topics/c' ]
umount /mnt/some

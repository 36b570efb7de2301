# Continues after the sections of docs/service.md on services.
refused 2 'Permission denied' setpriv --reuid nobody --regid nogroup --clear-groups ls /mnt/log
grep -x 'CapEff:.0*28000e' /proc/$(pid /mnt/log)/status
grep -x 'Seccomp:.2' /proc/$(pid /mnt/log)/status

# These need system calls and capabilities that the sandbox could deny.
klogfs warm --mount /mnt/log
grep -E '"residentBytes": *[1-9]' /mnt/log/orders-0/status.json
cmp /mnt/log/raw/orders-0/*0.log /var/lib/klogfs/log/orders-0/*0.log
mkdir /mnt/log/topics/brief
[ -e /mnt/log/brief-2 ]
su app -c '(printf a | cat; echo b) > /mnt/log/brief-0/write; (echo c | cat; echo d | cat; true) > /mnt/log/brief-1/write.blob'
has /mnt/log/brief-0/values ab
printf 'c\nd\n' | cmp - /mnt/log/brief-1/offset/0
rmdir /mnt/log/topics/brief

# So does the child that makes inotify events.
exec 3< /mnt/log/orders-0/values
echo 'from app' >> /mnt/log/orders-0/write
await pgrep -x klogfs-inotify
grep '"inotify": true' /mnt/log/status.json
exec 3<&-

# The service comes back after a crash. As after a panic, the exit code is 2.
kill -ABRT $(pid /mnt/log)
await logged 'Scheduled restart' -u klogfs@log
await has /mnt/log/orders-0/values 'from app'

# It reads the private files of another user, and doesn't change their access times.
cp -r /mnt/log/raw /srv/broker
chown -R nobody /srv/broker
chmod -R go= /srv/broker
touch -a -d 2001-01-01 /srv/broker/orders-0/*0.log
printf 'SOURCE=/srv/broker\nOPTIONS=--read-only\n' > /etc/klogfs/broker.conf
systemctl start klogfs@broker
has /mnt/broker/orders-0/values 'from app'
grep '"inotify": true' /mnt/broker/status.json
systemctl stop klogfs@broker
gone /mnt/broker
[ "$(stat -c %X /srv/broker/orders-0/*0.log)" = "$(date -d 2001-01-01 +%s)" ]

# Patterns reach klogfs as they are written.
echo 'OPTIONS=--read-only --topic * --exclude ord*' >> /etc/klogfs/broker.conf
systemctl start klogfs@broker
grep '"selection": true' /mnt/broker/status.json
[ ! -e /mnt/broker/orders-0 ]
systemctl stop klogfs@broker

# The unit creates no store in a path that the user has chosen, or in an empty directory that stands for a missing disk.
mkdir /srv/disk /var/lib/klogfs/disk
for conf in SOURCE=/srv/disk SOURCE=/srv/disk/store ''; do
	echo "$conf" > /etc/klogfs/disk.conf
	refused 1 'Job for klogfs@disk.service failed' systemctl start klogfs@disk
	systemctl stop klogfs@disk
done
await logged 'makes a new store there' -u klogfs@disk
rmdir /srv/disk /var/lib/klogfs/disk
rm /etc/klogfs/disk.conf

# The sandbox lets klogfs look up the users of its clients.
echo 'OPTIONS=--listen 127.0.0.1:0' > /etc/klogfs/clients.conf
systemctl start klogfs@clients
address=$(grep -m 1 -o '127\.0\.0\.1:[0-9]*' /mnt/clients/status.json)
klogfs health "$address"
refused 1 'only its own user and root' setpriv --reuid nobody --regid nogroup --clear-groups klogfs health "$address"
systemctl stop klogfs@clients
rm -r /etc/klogfs/clients.conf /var/lib/klogfs/clients /mnt/clients

# A wrong option fails the start.
echo OPTIONS=--bogus > /etc/klogfs/broker.conf
refused 1 'Job for klogfs@broker.service failed' systemctl start klogfs@broker
systemctl stop klogfs@broker
await logged bogus -t klogfs
rm -r /var/lib/klogfs/broker # the unit has created its default store

# So does a mistyped key.
echo SORCE=/srv/broker > /etc/klogfs/broker.conf
refused 1 'Job for klogfs@broker.service failed' systemctl start klogfs@broker
systemctl stop klogfs@broker
await logged 'broker.conf: line 1: unknown key'
[ ! -e /var/lib/klogfs/broker ]
systemctl reset-failed
rm -r /etc/klogfs/broker.conf /srv/broker /mnt/broker

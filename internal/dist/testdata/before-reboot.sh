# Continues after the section of docs/service.md on automounts.
echo automount > /mnt/audit/logins-0/write
cat >> /etc/fstab <<END
/srv/fstab /mnt/fstab fuse.klogfs defaults,nofail 0 0
/srv/idle /mnt/idle fuse.klogfs x-systemd.automount,x-systemd.idle-timeout=2 0 0
kafka://localhost:1 /mnt/down fuse.klogfs _netdev,nofail,timeout=1s 0 0
END
for name in fstab idle; do
	mkdir /srv/$name
	klogfs topic create --log-dirs /srv/$name first
done
systemctl daemon-reload
systemctl start mnt-fstab.mount mnt-idle.automount
systemctl enable --now klogfs@service
for name in fstab service idle; do
	mkdir /mnt/$name/t-0
	echo $name > /mnt/$name/t-0/write
done

# The child that makes inotify events doesn't keep a mount busy.
exec 3< /mnt/idle/t-0/values
echo idle > /mnt/idle/t-0/write
await pgrep -x klogfs-inotify
exec 3<&-

# An idle automount ends, and the next access mounts it again.
await gone /mnt/idle
has /mnt/idle/t-0/values idle

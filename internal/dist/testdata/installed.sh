# Checks an installation, and leaves nothing behind.
systemd-analyze verify --recursive-errors=no klogfs@a.service klogfs-mirror@a.service klogfs-serve@a.service klogfs-backup@a.{service,timer} > /run/verify 2>&1 || { cat /run/verify; exit 1; }
diff /dev/null /run/verify
for page in '1 klogfs' '1 klogfs-top' '5 klogfs' '8 klogfs-mount' '8 mount.klogfs' '8 umount.fuse.klogfs'; do
	man $page | grep -c SYNOPSIS
done
[ "$(find /usr -path '*/bash-completion/completions/klogfs' -o -path '*/zsh/*/_klogfs' -o -path '*/fish/*/klogfs.fish' | wc -l)" = 3 ]
[ "$(find /usr -path '*/doc/klogfs/README.md' -o -path '*/doc/klogfs/docs/images/overview.svg' | wc -l)" = 2 ]
[ -z "$(systemctl list-units --no-legend 'klogfs*.service')" ]

mkdir /run/mnt
for type in fuse.klogfs klogfs; do
	mount -o create -t $type /run/store /run/mnt
	mkdir -p /run/mnt/t-0
	echo $type >> /run/mnt/t-0/write
	has /run/mnt/t-0/values $type
	umount /run/mnt
done
await test -e /run/store/.kafka_cleanshutdown
systemctl start klogfs@try
mkdir /mnt/try/topics/t
systemctl stop klogfs@try
rm -r /run/store /run/mnt /mnt/try /var/lib/klogfs/try

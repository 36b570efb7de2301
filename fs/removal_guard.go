package fs

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// rm -r goes on after a refusal, and prints nothing for what it removes. So in a topic or in the whole mount, it would delete
// keys and committed offsets, and look as if it had been refused. Such a walk meets a protected file first. Without AllowDelete,
// its process is then refused all removals.

// guardTime is how long a process must try no removal before it may remove keys and offsets again.
const guardTime = 10 * time.Second

var (
	errProtected = fmt.Errorf("%w; rmdir deletes a topic in topics/, if the mount has --allow-delete; klogfs umount ends the mount", errManaged)
	errGuarded   = errors.New("not removed, because this process was just refused another removal; " +
		"remove keys and offsets with a command of their own, or delete a topic with rmdir if the mount has --allow-delete")
)

// removalGuard knows when processes were last refused a removal. The zero value is ready to use.
type removalGuard struct{ refused caller.Events[caller.ID] }

// remover returns the caller's process. Callers that klogfs can't see count as one, 0.
func remover(ctx context.Context) caller.ID {
	thread := kernel.Thread(ctx)
	if !thread.IsVisible() {
		return 0
	}
	return thread.Process()
}

func (g *removalGuard) note(ctx context.Context) { g.refused.Add(remover(ctx)) }

// applies reports whether the caller was refused a removal a moment ago.
func (g *removalGuard) applies(ctx context.Context) bool {
	return !g.refused.IsEmpty() && g.refused.Within(guardTime, remover(ctx))
}

// hold keeps the guard from ending while a walk waits for klogfs, as it does for the keys of a large topic. The caller must
// call release when the request has ended.
func (g *removalGuard) hold(ctx context.Context) (release func()) {
	const slow = time.Second
	applies, begun := g.applies(ctx), time.Now()
	return func() {
		if applies && time.Since(begun) >= slow {
			g.note(ctx)
		}
	}
}

// refuseRemoval refuses to remove an entry of the directory, and makes the guard apply to the caller.
func (n *dirNode) refuseRemoval(ctx context.Context, cause error) syscall.Errno {
	n.m.guard.note(ctx)
	n.m.errors.add(cause.Error(), n.pathOf(".")+": "+cause.Error()) // one line, or rm -r would push out all others
	return n.m.refusal()
}

// checkGuard refuses the removal of a key or an offset if the guard applies to the caller.
func (n *dirNode) checkGuard(ctx context.Context) syscall.Errno {
	if n.m.opts.AllowDelete || !n.m.guard.applies(ctx) {
		return 0
	}
	return n.refuseRemoval(ctx, errGuarded)
}

// refuseToRemoveParent refuses to remove keys or groups itself. rm -r tries that last. The command has then done what it was
// meant to, and may go on with the keys of another topic.
func (n *dirNode) refuseToRemoveParent(ctx context.Context, name string) syscall.Errno {
	if n.m.guard.applies(ctx) || !isEmpty(ctx, n.GetChild(name)) {
		return n.refuseRemoval(ctx, errProtected)
	}
	return n.refuse(n.pathOf(name), errors.New("is empty, but the directory itself stays"))
}

// isEmpty reports whether a directory is known to list nothing.
func isEmpty(ctx context.Context, dir *gofs.Inode) bool {
	if dir == nil {
		return false
	}
	entries, errno := dir.Operations().(gofs.NodeReaddirer).Readdir(ctx)
	if errno != 0 {
		return false
	}
	defer entries.Close()
	return !entries.HasNext()
}

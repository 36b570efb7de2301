package replay

import (
	"context"
	"fmt"

	"klogfs/internal/backup/restore/access"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

// compareAccess lists the ACLs, quotas, users and group settings that the cluster lacks, and writes the script for them.
func (r *replay) compareAccess(ctx context.Context) error {
	if r.Access == nil || r.Interim {
		return nil
	}
	var target *access.Target
	err := r.look(ctx, func(ctx context.Context, _ *cluster.View) (err error) {
		target, err = r.Access.ReadTarget(ctx, r.Cluster.ReadSettings)
		return err
	})
	if target == nil {
		target = access.Unread(err)
	}
	difference := r.Access.Compare(target)
	command := ""
	if !r.DryRun {
		path, err := r.journal.saveFile("create-access.sh", []byte(difference.Script()))
		if err != nil {
			return err
		}
		command = fmt.Sprintf("sh %s %s", usertext.ShellPath(path), r.ToolArguments)
	}
	r.report.Checklist.Add(difference.Items(command)...)
	return ctx.Err()
}

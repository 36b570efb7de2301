package source

import (
	"errors"

	"klogfs/internal/kafka/cluster"
)

// Errors that only a cluster causes.
var (
	// ErrTimeout is returned if an operation hasn't succeeded within Info.Timeout.
	ErrTimeout = errors.New("timed out")
	// ErrTooFewReplicas is returned instead if a partition had fewer replicas in sync than min.insync.replicas.
	ErrTooFewReplicas = cluster.ErrTooFewReplicas
	// ErrUnavailable is returned by a Watcher and its logs if the cluster doesn't answer now, but may later.
	ErrUnavailable = errors.New("not available")
	// ErrDenied is returned if an ACL is missing, or the cluster rejects the login.
	ErrDenied = cluster.ErrDenied
	// ErrForbidden is returned if the cluster allows nobody to do something.
	ErrForbidden = cluster.ErrPolicy
	// ErrActiveGroup is returned for a change of a group's offsets while consumers use them.
	ErrActiveGroup = cluster.ErrActiveGroup
	// ErrMembersUnknown is returned for the members of a group in a mounted cluster.
	ErrMembersUnknown = errors.New("a mount doesn't show a group's members: give kafka://HOST:PORT to see them")
)

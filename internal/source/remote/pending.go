//nolint:revive // package source documents these methods
package remote

import "context"

// nothingPending has the methods that wait for a disk. In a cluster, each operation is complete when it returns.
type nothingPending struct{}

func (nothingPending) Sync() error                             { return nil }
func (nothingPending) SyncOffsets(string) error                { return nil }
func (nothingPending) Refresh() error                          { return nil }
func (nothingPending) AwaitReady(context.Context) error        { return nil }
func (nothingPending) AwaitGroups(context.Context) error       { return nil }
func (nothingPending) AwaitTransactions(context.Context) error { return nil }

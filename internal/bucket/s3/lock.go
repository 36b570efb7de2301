package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"klogfs/internal/bucket/objects"
)

// Locks implements objects.Store. It fails if the credentials may not ask, because the bucket could have Object Lock.
func (c *Client) Locks(ctx context.Context) (bool, error) {
	var config *types.ObjectLockConfiguration
	r := request{verb: "ask for the Object Lock of", action: "s3:GetBucketObjectLockConfiguration"}
	err := c.do(ctx, r, func() error {
		output, err := c.api.GetObjectLockConfiguration(ctx, &sdk.GetObjectLockConfigurationInput{Bucket: &c.bucket})
		if err == nil {
			config = output.ObjectLockConfiguration
		}
		return err
	})
	hasNone := hasCode(err, "ObjectLockConfigurationNotFoundError") || hasCode(err, "ObjectLockConfigurationNotFound") // Google's
	if err != nil && !hasNone && !isUnsupported(err) {
		return false, err
	}
	mode := modeOf(config)
	c.leastLock.Store(int64(defaultRetention(config)))
	c.lockMode.Store(&mode)
	return mode != "", nil
}

func modeOf(config *types.ObjectLockConfiguration) types.ObjectLockRetentionMode {
	switch {
	case config == nil || config.ObjectLockEnabled != types.ObjectLockEnabledEnabled:
		return ""
	case config.Rule == nil || config.Rule.DefaultRetention == nil:
		return types.ObjectLockRetentionModeCompliance
	}
	return cmp.Or(config.Rule.DefaultRetention.Mode, types.ObjectLockRetentionModeCompliance)
}

// defaultRetention returns how long the bucket's own rule locks an object, or 0.
func defaultRetention(config *types.ObjectLockConfiguration) time.Duration {
	if config == nil || config.Rule == nil || config.Rule.DefaultRetention == nil {
		return 0
	}
	rule := config.Rule.DefaultRetention
	days := aws.ToInt32(rule.Days) + 365*aws.ToInt32(rule.Years)
	return time.Duration(days) * 24 * time.Hour
}

// mode returns the mode of new locks, or "" without Object Lock.
func (c *Client) mode(ctx context.Context) (types.ObjectLockRetentionMode, error) {
	if c.lockMode.Load() == nil {
		if _, err := c.Locks(ctx); err != nil {
			return "", err
		}
	}
	return *c.lockMode.Load(), nil
}

// wholeSecond rounds up, because some services drop fractions.
func wholeSecond(t time.Time) time.Time { return t.Add(time.Second - 1).Truncate(time.Second).UTC() }

// Lock implements objects.Store.
func (c *Client) Lock(ctx context.Context, key, version string, until time.Time) error {
	mode, err := c.mode(ctx)
	if err != nil {
		return err
	}
	if mode == "" {
		return fmt.Errorf("lock %s: the bucket has no Object Lock", c.nameOf(key))
	}
	var id *string
	if version != "" {
		id = &version
	}
	refusal := c.setRetention(ctx, key, id, mode, until)
	if refusal == nil || errors.Is(refusal, objects.ErrUnavailable) || errors.Is(refusal, objects.ErrNotFound) {
		return refusal
	}
	// The service refuses to shorten a lock, and to change its mode.
	old, err := c.retention(ctx, key, id)
	switch {
	case err != nil:
		return fmt.Errorf("%w; %w", refusal, err)
	case old == nil || old.RetainUntilDate == nil:
		return refusal
	case !old.RetainUntilDate.Before(until):
		return nil
	case old.Mode != mode:
		return c.setRetention(ctx, key, id, old.Mode, until)
	}
	return refusal
}

func (c *Client) setRetention(ctx context.Context, key string, version *string, mode types.ObjectLockRetentionMode, until time.Time) error {
	retention := &types.ObjectLockRetention{Mode: mode, RetainUntilDate: new(wholeSecond(until))}
	input := &sdk.PutObjectRetentionInput{Bucket: &c.bucket, Key: c.keyOf(key), VersionId: version, Retention: retention}
	return c.do(ctx, request{verb: "lock", key: key, action: "s3:PutObjectRetention"}, func() error {
		_, err := c.api.PutObjectRetention(ctx, input, withMD5)
		return err
	})
}

func (c *Client) retention(ctx context.Context, key string, version *string) (*types.ObjectLockRetention, error) {
	var retention *types.ObjectLockRetention
	input := &sdk.GetObjectRetentionInput{Bucket: &c.bucket, Key: c.keyOf(key), VersionId: version}
	err := c.do(ctx, request{verb: "read the lock of", key: key, action: "s3:GetObjectRetention"}, func() error {
		output, err := c.api.GetObjectRetention(ctx, input)
		if err == nil {
			retention = output.Retention
		}
		return err
	})
	if hasCode(err, "NoSuchObjectLockConfiguration") {
		return nil, nil
	}
	return retention, err
}

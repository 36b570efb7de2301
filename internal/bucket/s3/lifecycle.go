package s3

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/bucket/format"
)

// isArchive reports whether objects of a storage class must be thawed before they can be read.
func isArchive[Class ~string](class Class) bool { return class == "GLACIER" || class == "DEEP_ARCHIVE" }

// WatchLifecycle warns of harmful lifecycle rules in the background, now and daily until ctx ends. wait returns after the first look.
func (c *Client) WatchLifecycle(ctx context.Context) (wait func()) {
	looked := make(chan struct{})
	go func() {
		c.warnOfLifecycle(ctx)
		close(looked)
		for timelimit.Sleep(ctx, 24*time.Hour) == nil {
			c.warnOfLifecycle(ctx)
		}
	}()
	return func() { <-looked }
}

func (c *Client) warnOfLifecycle(ctx context.Context) {
	for _, rule := range c.HarmfulRules(ctx) {
		c.log.Warn(HarmfulRule, slog.String("bucket", c.Name()), slog.String("rule", rule))
	}
}

// HarmfulRule says what is wrong with the results of HarmfulRules.
const HarmfulRule = "a lifecycle rule will expire or archive current objects, so that the backup can't be restored: keep the rule off this prefix"

// HarmfulRules returns the IDs of the lifecycle rules that will make the backup unreadable, if the service tells them.
func (c *Client) HarmfulRules(ctx context.Context) (ids []string) {
	ctx, cancel := context.WithTimeout(WithoutWaiting(ctx), timelimit.Of(3*time.Second))
	defer cancel()
	var output *sdk.GetBucketLifecycleConfigurationOutput
	err := c.do(ctx, request{verb: "read the lifecycle rules of", action: "s3:GetLifecycleConfiguration"}, func() (err error) {
		output, err = c.api.GetBucketLifecycleConfiguration(ctx, &sdk.GetBucketLifecycleConfigurationInput{Bucket: &c.bucket})
		return err
	})
	if err != nil { // the permission is optional, and services have many ways to say that they have no rules
		c.log.Debug("no lifecycle rules to check", slog.Any("cause", err))
		return nil
	}
	for _, rule := range output.Rules {
		if isHarmful(&rule) && c.isSelectedBy(&rule) {
			ids = append(ids, aws.ToString(rule.ID))
		}
	}
	return ids
}

// isHarmful reports whether a rule makes current objects unreadable.
func isHarmful(rule *types.LifecycleRule) bool {
	expires := rule.Expiration != nil && (aws.ToInt32(rule.Expiration.Days) > 0 || rule.Expiration.Date != nil)
	archives := slices.ContainsFunc(rule.Transitions, func(t types.Transition) bool { return isArchive(t.StorageClass) })
	return rule.Status == types.ExpirationStatusEnabled && (expires || archives)
}

// isSelectedBy reports whether a rule can apply to objects of the backup, which have all sizes and no tags.
func (c *Client) isSelectedBy(rule *types.LifecycleRule) bool {
	filter := cmp.Or(rule.Filter, new(types.LifecycleRuleFilter))
	and := cmp.Or(filter.And, new(types.LifecycleRuleAndOperator))
	if len(and.Tags) > 0 || filter.Tag != nil && aws.ToString(filter.Tag.Key) != "" {
		return false
	}
	prefix := cmp.Or(aws.ToString(and.Prefix), aws.ToString(filter.Prefix), aws.ToString(rule.Prefix)) //nolint:staticcheck // old rules have it
	return slices.ContainsFunc([]string{format.DataPrefix, format.StatePrefix}, func(ours string) bool {
		return strings.HasPrefix(c.prefix+ours, prefix) || strings.HasPrefix(prefix, c.prefix+ours)
	})
}

package s3test

import (
	"fmt"
	"slices"
	"strings"
)

// The IAM actions that the manual names.
var (
	ReaderActions = []string{"s3:ListBucket", "s3:ListBucketVersions", "s3:GetObject", "s3:GetObjectVersion"}
	WriterActions = slices.Concat(ReaderActions,
		[]string{"s3:GetBucketObjectLockConfiguration", "s3:PutObject", "s3:DeleteObject", "s3:PutObjectRetention", "s3:GetObjectRetention"})
)

// Policy returns an IAM policy that allows actions on a bucket, and on its objects with a prefix.
func Policy(bucket, prefix string, actions ...string) string {
	var statements []string
	for _, action := range actions {
		resource := bucket
		if !strings.Contains(action, "Bucket") {
			resource += "/" + prefix + "*"
		}
		statements = append(statements, fmt.Sprintf(`{"Effect":"Allow","Action":%q,"Resource":"arn:aws:s3:::%s"}`, action, resource))
	}
	return `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + "]}"
}

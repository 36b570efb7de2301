// Package awslogin has what logins to AWS share: the options of the SDK, and messages without secrets.
package awslogin

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"
)

// Session names a role's session. The SDK's default has the time in it, and a broker closes a connection whose
// principal changes.
const Session = "klogfs"

// Options returns the options for config.LoadDefaultConfig that all logins have.
func Options() []func(*config.LoadOptions) error {
	return []func(*config.LoadOptions) error{
		config.WithLogger(logging.Nop{}),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, Session)
		}),
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, Session)
		}),
	}
}

// Explain describes why there are no credentials.
func Explain(err error) error {
	if errors.As(err, new(*processcreds.ProviderError)) { // its text has the program's output
		return errors.New("the credential_process of the AWS profile gave no credentials: run it yourself to see why")
	}
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return fmt.Errorf("AWS refused to give credentials: %s: %s", api.ErrorCode(), api.ErrorMessage())
	}
	if op, ok := errors.AsType[*smithy.OperationError](err); ok && op.ServiceID == imds.ServiceID { // the SDK asks it last
		return errors.New("found no AWS credentials: set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the instance a role")
	}
	return fmt.Errorf("can't get AWS credentials: %w", err)
}

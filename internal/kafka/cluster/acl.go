package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ACL allows or denies an operation (org.apache.kafka.common.acl.AclBinding). Types and operations have Kafka's names,
// or their numbers if klogfs doesn't know the names.
type ACL struct {
	ResourceType   string `json:"resourceType"`
	ResourceName   string `json:"resourceName"`
	PatternType    string `json:"patternType"`
	Principal      string `json:"principal"`
	Host           string `json:"host"`
	Operation      string `json:"operation"`
	PermissionType string `json:"permissionType"`
}

// enum has the names of some numbers of Kafka's protocol, from 0 on.
type enum []string

// unknown is the name of 0. Earlier releases of klogfs also wrote it for each number whose name they didn't know.
const unknown = "UNKNOWN"

var (
	resourceTypes   = enum{unknown, "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}
	patternTypes    = enum{unknown, "ANY", "MATCH", "LITERAL", "PREFIXED"}
	permissionTypes = enum{unknown, "ANY", "DENY", "ALLOW"}
	operations      = enum{
		unknown, "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION", "DESCRIBE_CONFIGS",
		"ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT",
	}
	scramMechanisms = enum{unknown, "SCRAM-SHA-256", "SCRAM-SHA-512"}
)

// name returns the name of a number, or its digits.
func (e enum) name(code int8) string {
	if code >= 0 && int(code) < len(e) {
		return e[code]
	}
	return strconv.Itoa(int(code))
}

// code is the inverse of name.
func (e enum) code(name string) (int8, error) {
	if i := slices.Index(e, strings.ToUpper(name)); i >= 0 {
		return int8(i), nil
	}
	code, err := strconv.ParseInt(name, 10, 8)
	if err != nil {
		return 0, fmt.Errorf("%.40q is neither a number nor a name that klogfs knows", name)
	}
	return int8(code), nil
}

// Codes returns the numbers that Kafka's protocol has for the ACL. UNKNOWN is 0, which no broker accepts.
func (a *ACL) Codes() (resourceType, patternType, operation, permissionType int8, err error) {
	r, err1 := resourceTypes.code(a.ResourceType)
	t, err2 := patternTypes.code(a.PatternType)
	o, err3 := operations.code(a.Operation)
	p, err4 := permissionTypes.code(a.PermissionType)
	return r, t, o, p, cmp.Or(err1, err2, err3, err4)
}

// SetCodes is the inverse of Codes.
func (a *ACL) SetCodes(resourceType, patternType, operation, permissionType int8) {
	a.ResourceType = resourceTypes.name(resourceType)
	a.PatternType = patternTypes.name(patternType)
	a.Operation = operations.name(operation)
	a.PermissionType = permissionTypes.name(permissionType)
}

// IsIncomplete reports whether the number of a type or of the operation is lost.
func (a *ACL) IsIncomplete() bool {
	r, t, o, p, err := a.Codes()
	return err == nil && slices.Contains([]int8{r, t, o, p}, 0)
}

// IsNewer reports whether the ACL has a number whose name klogfs doesn't know.
func (a *ACL) IsNewer() bool {
	r, t, o, p, err := a.Codes()
	return err == nil && (int(r) >= len(resourceTypes) || int(t) >= len(patternTypes) || int(o) >= len(operations) || int(p) >= len(permissionTypes))
}

// String describes the ACL in messages.
func (a *ACL) String() string {
	return fmt.Sprintf("(%.40s %.200q from host %.200q operation %.40s on %.40s %.40s %.200q)",
		a.PermissionType, a.Principal, a.Host, a.Operation, a.PatternType, a.ResourceType, a.ResourceName)
}

package restore

import (
	"fmt"
	"maps"
	"slices"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/layout"
)

// addACLs adds the ACLs of a mirror. They have no effect unless the new nodes have an authorizer.class.name.
func (b *input) addACLs(d *backup.Description) {
	var incomplete, newer []string
	for _, a := range d.ACLs {
		r := &coordinator.ACLRecord{ID: layout.NewUUID(), ResourceName: a.ResourceName, Principal: a.Principal, Host: a.Host}
		var err error
		switch r.ResourceType, r.PatternType, r.Operation, r.PermissionType, err = a.Codes(); {
		case err != nil:
			b.damage = append(b.damage, problem{layout.ClusterFile, fmt.Sprintf("can't restore the ACL %v: %v", &a, err)})
			continue
		case a.IsIncomplete():
			incomplete = append(incomplete, a.String())
			continue
		case a.IsNewer():
			newer = append(newer, a.String())
		}
		b.cluster.Apply(r)
	}
	warnOf(b.warn, incomplete, "leaving out ACLs that the mirror has saved with UNKNOWN: %s; run the mirror again, or add them with "+
		"kafka-acls.sh before clients connect; on a transactional ID, the operation was probably TwoPhaseCommit")
	warnOf(b.warn, newer, "these ACLs are restored by their numbers, and need a release of Kafka that knows them: %s")
}

// addQuotas adds the quotas of a mirror.
func (b *input) addQuotas(d *backup.Description) {
	for _, q := range d.Quotas {
		var entity []coordinator.QuotaEntity
		for _, kind := range slices.Sorted(maps.Keys(q.Entity)) {
			entity = append(entity, coordinator.QuotaEntity{Type: kind, Name: q.Entity[kind]})
		}
		for key, value := range q.Values {
			b.cluster.Apply(&coordinator.QuotaRecord{Entity: entity, Key: key, Value: value})
		}
	}
}

// addUsers adds the SCRAM users of a mirror.
func (b *input) addUsers(d *backup.Description) {
	var incomplete []string
	for _, u := range d.SCRAMUsers {
		switch mechanism, err := u.Code(); {
		case err != nil || u.Iterations < 1:
			b.damage = append(b.damage, problem{layout.ClusterFile, fmt.Sprintf("can't restore the SCRAM user %.200q with mechanism %.40s and %d iterations", u.Name, u.Mechanism, u.Iterations)})
		case mechanism == 0:
			incomplete = append(incomplete, u.Name)
		default:
			b.cluster.Apply(&coordinator.SCRAMRecord{SCRAMUser: coordinator.SCRAMUser{Name: u.Name, Mechanism: mechanism}, Iterations: u.Iterations})
		}
	}
	warnOf(b.warn, incomplete, "leaving out SCRAM credentials whose mechanism is UNKNOWN: %s; set them with kafka-configs.sh")
}

package metadata

// Names of the features (KIP-584).
const (
	MetadataVersionFeature = "metadata.version"
	KRaftVersionFeature    = "kraft.version"
	GroupVersionFeature    = "group.version"
	TransactionVersion     = "transaction.version"
	ELRVersionFeature      = "eligible.leader.replicas.version"
	ShareVersionFeature    = "share.version"
	StreamsVersionFeature  = "streams.version"
)

// Levels of metadata.version in which the format of records changes (KIP-778).
const (
	MinMetadataVersion int16 = 7  // 3.3-IV3, the oldest one that Kafka 4 supports
	MaxMetadataVersion int16 = 33 // 4.4-IV2

	levelMigration      int16 = 8  // 3.4-IV0: is_migrating_zk_broker
	LevelScram          int16 = 11 // 3.5-IV2: SCRAM credentials
	levelTokens         int16 = 14 // 3.6-IV2: delegation tokens
	levelDirectories    int16 = 17 // 3.7-IV2: log directories (KIP-858)
	LevelELR            int16 = 23 // 4.0-IV1: eligible leader replicas (KIP-966)
	LevelCordonedDirs   int16 = 30 // 4.3-IV0: cordoned log directories (KIP-1066)
	levelAddressRanges  int16 = 32 // 4.4-IV1: address ranges in ACLs (KIP-1276)
	levelUnregistration int16 = 33 // 4.4-IV2: controllers can be unregistered (KIP-1312)
	levelISRShrinkEpoch int16 = 12 // below 3.6-IV0, removing a replica from the ISR increases the leader epoch
)

// LosesRecords reports whether a downgrade of metadata.version could make existing records
// unreadable, because a level in between changed their format.
func LosesRecords(from, to int16) bool {
	for level := from; level > to; level-- {
		switch level {
		case 7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33:
			return true
		}
	}
	return false
}

// MetadataVersion returns the finalized level of metadata.version.
func (i *Image) MetadataVersion() int16 {
	if level, ok := i.features[MetadataVersionFeature]; ok {
		return level
	}
	return MinMetadataVersion
}

// HasScram reports whether SCRAM credentials can be stored.
func (i *Image) HasScram() bool { return i.MetadataVersion() >= LevelScram }

// HasDelegationTokens reports whether delegation tokens can be stored.
func (i *Image) HasDelegationTokens() bool { return i.MetadataVersion() >= levelTokens }

// HasDirectories reports whether metadata.version is high enough to store the log directory of each
// replica (KIP-858).
func (i *Image) HasDirectories() bool { return i.MetadataVersion() >= levelDirectories }

// HasAddressRanges reports whether the host of an ACL may be a range of addresses.
func (i *Image) HasAddressRanges() bool { return i.MetadataVersion() >= levelAddressRanges }

// HasControllerUnregistration reports whether the registration of a controller can be removed.
func (i *Image) HasControllerUnregistration() bool { return i.MetadataVersion() >= levelUnregistration }

// HasELR reports whether eligible leader replicas are enabled.
func (i *Image) HasELR() bool {
	return i.MetadataVersion() >= LevelELR && i.features[ELRVersionFeature] >= 1
}

// HasISRShrinkEpoch reports whether removing a replica from the ISR increases the leader epoch.
func (i *Image) HasISRShrinkEpoch() bool { return i.MetadataVersion() < levelISRShrinkEpoch }

// VersionFor returns the record version to use for writing r, which depends on the cluster's
// metadata.version.
func (i *Image) VersionFor(r Record) int16 {
	level := i.MetadataVersion()
	switch r := r.(type) {
	case *RegisterBrokerRecord:
		switch {
		case level >= LevelCordonedDirs:
			return 4
		case level >= levelDirectories:
			return 3
		case level >= levelMigration:
			return 2
		}
		return 1
	case *BrokerRegistrationChangeRecord:
		switch { // like Kafka, use the lowest version that has the fields
		case r.CordonedLogDirs != nil && level >= LevelCordonedDirs:
			return 3
		case len(r.LogDirs) > 0 && level >= levelDirectories:
			return 2
		case r.InControlledShutdown != 0:
			return 1
		}
		return 0
	case *PartitionRecord:
		return i.partitionVersion(r.EligibleLeaderReplicas != nil || r.LastKnownELR != nil)
	case *PartitionChangeRecord:
		return i.partitionVersion(r.EligibleLeaderReplicas != nil || r.LastKnownELR != nil)
	}
	return r.MaxVersion()
}

// partitionVersion returns the version for a PartitionRecord or PartitionChangeRecord. A record
// that sets the ELR fields (namesELR) needs version 2 even if the feature is now disabled, so that
// leftover entries can be cleared.
func (i *Image) partitionVersion(namesELR bool) int16 {
	switch level := i.MetadataVersion(); {
	case i.HasELR() || namesELR && level >= LevelELR:
		return 2
	case level >= levelDirectories:
		return 1
	}
	return 0
}

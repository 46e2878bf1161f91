# What the gate runs of the checks that are too long for it as a whole. `make slow` runs exactly the rest, so a new test is always
# in one of them. Who adds to the gate takes as much out. test/source/gate checks that each name here is that of a test.

# The race detector runs in the gate for the core, whose goroutines share the most.
RACE_CORE = $(addprefix ./internal/, \
	storage/log storage/replica network/server network/peer network/listeners broker broker/fetch controller controller/journal/raft \
	coordinator coordinator/group coordinator/share coordinator/txn node/membership zookeeper auth/tls tiered/tasks tiered/reader)

# These packages of `make e2e` run whole.
GATE_PACKAGES = ./test/sim/nodes ./test/e2e ./test/failures/crash ./test/sim ./test/docs/page ./test/docs/reference

# Of its other packages, these tests run.
# test/docs: what needs no server, and the README
GATE_TESTS += TestReadme TestLinks TestMentions TestSources TestFragments TestMessages TestEachWarningIsExplained TestEveryPageIsRun
GATE_TESTS += TestExceptions TestIndexListsEveryPage TestUsersPagesDoNotSendReadersToTheSource TestOnlyTheUpgradePageNamesVersions
GATE_TESTS += TestFilesPageListsExactlyTheFilesInTheCode TestChangelogAndUpgradePageNameThisRelease TestCompatibilityPage
GATE_TESTS += TestPagesShowTheCodeOfTheExamples TestPagesShowWholeExamples

# test/e2e/signals
GATE_TESTS += TestEveryToolHasARow

# test/failures/operators: the mistakes that could lose data
GATE_TESTS += TestMetadataDiskIsNotMounted TestDataDiskIsMissing TestLogDirsAreReordered TestMetaPropertiesAreDeleted
GATE_TESTS += TestRestoredLastLeaderWaitsForTheOperator TestAllDisksUnmountedAfterAPowerFailure TestOneStartWithoutTheDiskHidesNoRecords
GATE_TESTS += TestPartitionDirectoryIsRemoved TestTwoVotersComeBackEmpty TestTwoVotersAreFormattedAgain
GATE_TESTS += TestRecoverFromTheOneVoterOfThreeThatIsLeft TestRecoverFromPartitionDirectoriesAlone TestRecoverZooKeeper
GATE_TESTS += TestLastStoppedBrokerComesBackWithLess TestPowerFailsAndOneDiskIsLost TestOnZooKeeperLeaderComesBackWithLess
GATE_TESTS += TestEligibleLeaderStartsWithoutOneDisk TestControllerIsRestoredFromOldBackup TestZooKeeperIsRestoredFromOldBackup
GATE_TESTS += TestRestoredVoterDoesNotElectALaggingOne TestSegmentIsRemovedByHand TestOlderCopyOfTheOnlyReplica
GATE_TESTS += TestOnlyVoterWithAnEmptyDiskHearsItsBroker TestZooKeeperThatLacksATopicIsRefused TestCloneOfRunningBroker
GATE_TESTS += TestOneVoterBelongsToAnotherCluster TestFirstControllerLosesItsDisk TestWrongPathInZooKeeper
GATE_TESTS += TestDeadBrokerIsDecommissioned TestMoveMachineByMachine

# test/features/apply
GATE_TESTS += TestAClusterExportsTheFileThatWasApplied TestRefusalsComeBeforeAnyChange TestUpRefusesMistakesAndShorterRetention
GATE_TESTS += TestOnlyPruneRemovesAndOnlyWithinTheSectionsOfTheFile TestASecuredClusterNoticesPasswordsAndKeepsItsOwnUsers

# test/features/backup
GATE_TESTS += TestAClusterOfThreeComesBackInOneNode TestASecondBackupCopiesOnlyTheNewRecords TestOpenAndAbortedTransactionsStayHidden
GATE_TESTS += TestAPruneKeepsTheLastWholeGeneration TestDamagedObjectsAreRefusedByName

# test/features/balance
GATE_TESTS += TestAFourthBrokerGetsItsShareUnderLoad TestActiveControllerIsDecommissioned TestRunWithBadInput
GATE_TESTS += TestAddedBrokerWithAShorterRetentionGetsNoRecordsUntilThatIsCorrected TestMissingPermissionsAreNamedBeforeAnythingChanges

# test/features/console, without a browser
GATE_TESTS += TestAnExportHasAllMatches TestAnExportThatBreaksOffDoesNotLookComplete TestOneRequestSearchesAWholeTopic
GATE_TESTS += TestSendAgainKeepsEveryByte TestAbortedRecordsAreMarkedAndNotExported

# test/features/mirror
GATE_TESTS += TestAClusterFollowsTakesOverAndHandsBack TestACopyIsReadOnly TestANewCopyIsNeverOpenToEverybody
GATE_TESTS += TestAFailoverAbortsTransactionsAndForgetsTheProducersOfTheSource TestACopyThatLacksOlderRecordsIsNotPromoted

# test/features/monitoring
GATE_TESTS += TestMetricsOfACluster TestEachWarningHasAVerdict TestProblemsHaveAlerts TestProblemsAreInTheManual
GATE_TESTS += TestServersReportEachMetricOfTheCatalog

# test/features/registry
GATE_TESTS += TestConfluentsAnswersHoldAcrossThreeBrokers TestConcurrentRegistrationsAndKillsGiveNoIDTwiceAndLoseNoSchema
GATE_TESTS += TestACLsDecideAndTheAuditLogRecords TestValidationKnowsTheSchemasOfAnotherBrokerAtOnce TestWebPagesCannotUseAnOpenRegistry

# test/features/security
GATE_TESTS += TestEveryRequestIsDeniedAsInKafka TestNothingIsAnsweredBeforeALogin TestOnlyCertificatesOfTheAuthorityGetIn
GATE_TESTS += TestTLSAsPeopleSetItUp TestCrashLosesNoConfirmedChange

# test/features/tiered
GATE_TESTS += TestOnADirectory TestRestoreFromSegmentsAlone TestCopyOfTheDirectoriesOnlyReadsUntilItTakesOver
GATE_TESTS += TestLostLogsContinueAfterTheStore TestCheck

# test/features/trash
GATE_TESTS += TestADeletedTopicComesBackWithAllThatItHad TestNoAcknowledgedRecordIsLostToDeletionsAmidWritesMovesAndCrashes
GATE_TESTS += TestOnlyACompleteReplicaLeadsUnlessTheLossIsAccepted TestTransactionsThatWereOpenAtTheDeletionEndAsTheirProducersSay
GATE_TESTS += TestABrokerMissesTheDeletionOrTheRestore

# Of test/interop, these tests run.
GATE_INTEROP = TestJavaClients TestKcat TestTools TestSecuredMixedCluster TestApacheServesOurDirectory TestWeServeApachesDirectory

# Of `make faults`, these clusters run.
GATE_FAULTS = faults-quorum faults-transactions

package growth

import "time"

func cpuTime() time.Duration { return 0 }

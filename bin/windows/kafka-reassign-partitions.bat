@"%~dp0gregor.bat" reassign-partitions %*

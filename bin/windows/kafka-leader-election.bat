@"%~dp0gregor.bat" leader-election %*

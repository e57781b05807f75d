# /etc/drbd.d/r0.res of both servers: the disk of the volume group that both servers use. DRBD 8.4, as in Debian's kernel.
resource r0 {
	protocol C;
	device /dev/drbd0 minor 0;
	disk /dev/sdb;
	meta-disk internal;

	on node1 { address 10.30.0.1:7789; }
	on node2 { address 10.30.0.2:7789; }

	# From here to the end: packaging/drbd/picket-drbd-8.4.conf, and that both servers may write.
	disk {
		fencing resource-and-stonith;
	}
	net {
		allow-two-primaries yes;
		ping-int 2;
		verify-alg crc32c; # for: drbdadm verify r0
	}
	handlers {
		# Longer than deadtime and a fence, shorter than a start of the <drbd> may take (90 s): docs/drbd.md.
		fence-peer          "/usr/bin/picket-drbd-fence-peer --timeout 60";
		unfence-peer        "/usr/bin/picket-drbd-unfence-peer unfence-peer";
		after-resync-target "/usr/bin/picket-drbd-unfence-peer after-resync-target";
	}
}

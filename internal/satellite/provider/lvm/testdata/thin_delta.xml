<superblock uuid="" time="2" transaction="3" data_block_size="128" nr_data_blocks="1000">
  <diff left="1" right="2">
    <same begin="0" length="4"/>
    <different begin="4" length="2"/>
    <same begin="6" length="4"/>
    <same begin="20" length="1"/>
    <left_only begin="40" length="3"/>
    <right_only begin="60" length="2"/>
  </diff>
</superblock>
